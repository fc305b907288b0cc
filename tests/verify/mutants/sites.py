"""Finds the places in the library's C++ and Lua that `survey` mutates, and makes each mutation selectable at run time."""

import itertools
import re
from dataclasses import dataclass
from pathlib import Path

from clang.cindex import CursorKind, Diagnostic, Index

HOOK = r"""
#include <sys/mman.h>
#include <cstdlib>
#define MUTANT_LIMIT 20000
#define static_assert(...) static_assert(true)  // A function with mutants is no longer constexpr.
inline char* mutants_reached() {
    static void* const shared = ::mmap(nullptr, MUTANT_LIMIT, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    return static_cast<char*>(shared);
}
inline const int chosen_mutant = std::getenv("MUTANT") ? std::atoi(std::getenv("MUTANT")) : -1;
inline const bool traces_mutants = std::getenv("MUTANT_TRACE") != nullptr;
inline bool is_mutant(int first, int last) {
    if (traces_mutants) mutants_reached()[first] = 1;
    return first <= chosen_mutant && chosen_mutant <= last;
}
inline bool is_mutant(int id) { return is_mutant(id, id); }
"""
# Moves the boundary of each comparison, or negates it.
COMPARISONS = {"<": ["<=", ">="], "<=": ["<", ">"], ">": [">=", "<="], ">=": [">", "<"], "==": ["!="], "!=": ["=="]}
LUA_SWAPS = {**COMPARISONS, "==": ["~="], "~=": ["=="], "and": ["or"], "or": ["and"], "not": [""]}
LUA_SWAPS |= {"true": ["false"], "false": ["true"], "min": ["max"], "max": ["min"], "+": ["-"], "-": ["+"]}
FUNCTIONS = {CursorKind.FUNCTION_DECL, CursorKind.CXX_METHOD, CursorKind.FUNCTION_TEMPLATE, CursorKind.CONSTRUCTOR}
COMPILE_TIME = {CursorKind.STATIC_ASSERT, CursorKind.ENUM_DECL, CursorKind.TYPE_ALIAS_DECL}
COMPILE_TIME |= {CursorKind.TEMPLATE_NON_TYPE_PARAMETER, CursorKind.TEMPLATE_TYPE_PARAMETER}
INNERMOST = 1000  # The order of an edit that follows all others at its position.
ids = itertools.count()


@dataclass(eq=False)
class Mutant:
    path: Path
    line: int
    change: str
    id: int
    site: int  # The number under which a test reports that it has reached this mutant.
    edits: list  # Each is (start, order among those with that start, end, replacement). Some mutants share theirs.
    script: str = ""  # For Lua, the whole mutated script.

    def __str__(self):
        return f"{'Lua' if self.script else 'C++'} {self.path.name}:{self.line} {self.change}"


def instrument(source, mutants):
    edits = {edit for each in mutants for edit in each.edits}
    for start, _, end, replacement in sorted(edits, reverse=True):
        source = source[:start] + replacement.encode() + source[end:]
    return source


def around(start, end, before, after, depth):
    """Returns the edits that enclose a range. Where ranges share an end, the deeper one is inside."""
    return [(start, depth, start, before), (end, -depth, end, after)]


def lua_changes(script):
    """Yields (start, end, replacement) for each mutation."""
    for token in re.finditer(r"'[^']*'|(?<=[(,] )-\d+|[<>=~]=|[<>+-]|\w+", script):
        number = re.fullmatch(r"('?)(-?\d+)'?", token[0])
        if number:
            replacements = [f"{number[1]}{int(number[2]) + step}{number[1]}" for step in (1, -1)]
        else:
            replacements = LUA_SWAPS.get(token[0], [])
        for each in replacements:
            yield token.start(), token.end(), f"({each})" if number and each.startswith("-") else each
    for line in re.finditer(r"^( *)(?!end$|else$|local function)\S.*", script, re.M):
        opens_block = line[0].endswith((" then", " do"))
        end = script.index(f"\n{line[1]}end", line.end()) + len(line[1]) + 4 if opens_block else line.end()
        yield line.start(), end, ""


def lua_mutants(path, source):
    declaration = r"(?P<global>inline )?constexpr std::string_view (?P<name>\w+) = "
    for literal in re.finditer(rf'(?:{declaration})?(?P<quoted>R"lua\((?P<script>.*?)\)lua")', source, re.S):
        name, script = literal["name"], literal["script"]
        changes = list(lua_changes(script))
        numbers = [next(ids) for _ in changes]
        choice = f'(is_mutant({numbers[0]}, {numbers[-1]}) ? std::getenv("MUTANT_SCRIPT") : {literal["quoted"]})'
        if literal["global"]:  # A global constant becomes a function, so that each use is traced.
            choice = f"inline std::string_view {name}_() {{ return {choice}; }}\n#define {name} {name}_()\n"
        elif name:
            choice = f"const std::string_view {name} = {choice}"
        for number, (start, end, new) in zip(numbers, changes):
            line = source.count("\n", 0, literal.start("script") + start) + 1
            change = f"col {start - script.rfind(chr(10), 0, start)} `{script[start:end].strip().splitlines()[0]}` -> `{new}`"
            edits = [(literal.start(), INNERMOST, literal.end(), choice)]
            yield Mutant(path, line, change, number, numbers[0], edits, script[:start] + new + script[end:])


def is_deletable(node, parents, source):
    parent = parents[-1]
    siblings = list(parent.get_children())
    if parent.kind == CursorKind.IF_STMT:  # Without an else, this would be the same as deleting the if.
        has_else = "else" in source[siblings[-2].extent.end.offset : siblings[-1].extent.start.offset]
        return has_else and node in siblings[-2:] and node.kind != CursorKind.COMPOUND_STMT
    if parent.kind != CursorKind.COMPOUND_STMT or node.kind in (CursorKind.DECL_STMT, CursorKind.CASE_STMT, CursorKind.DEFAULT_STMT):
        return False
    may_end_function = node == siblings[-1] and parents[-2].kind != CursorKind.IF_STMT
    return not (may_end_function and node.kind in (CursorKind.RETURN_STMT, CursorKind.CXX_TRY_STMT))


def cpp_changes(node, parents, source):
    """Yields (descriptions, edits) for each site at this node.

    Later, {0} and {1} in the edits become tests M0 and M1 for whether the first or second mutant of the site is chosen:

        statement;   if (M0) {} else statement;
        5            (5 + M0 - M1)
        !a           (!a != M0)
        a < b        [](l, r) { return M0 ? l <= r : M1 != (l < r); }(a, b)
        a && b       (bool(a) != M0 ? bool(b) : M0)
    """
    start, end, depth = node.extent.start.offset, node.extent.end.offset, 2 * len(parents)
    text = source[start:end]
    if is_deletable(node, parents, source):
        yield [f"`{text.splitlines()[0]}` -> ``"], [(start, depth - 1, start, "if ({0}) {{}} else ")]
    if node.kind == CursorKind.INTEGER_LITERAL and text[0].isdigit():
        yield [f"`{text}` + 1", f"`{text}` - 1"], around(start, end, "(", " + {0} - {1})", depth)
    if node.kind == CursorKind.CXX_BOOL_LITERAL_EXPR and text in ("true", "false"):
        yield [f"`{text}` negated"], around(start, end, "(", " != {0})", depth)
    if node.kind == CursorKind.DECL_REF_EXPR and text == "effect::in_doubt":
        yield [f"`{text}` -> `effect::none`"], around(start, end, "({0} ? effect::none : ", ")", depth)
    if node.kind == CursorKind.UNARY_OPERATOR and text.startswith("!"):
        yield [f"`{text}` negated"], around(start, end, "(", " != {0})", depth)

    operands = list(node.get_children() if node.kind == CursorKind.BINARY_OPERATOR else node.get_arguments())
    if len(operands) != 2:
        return
    gap = operands[0].extent.end.offset, 0, operands[1].extent.start.offset
    operator = source[gap[0] : gap[2]].strip()
    if operator in COMPARISONS:
        others = COMPARISONS[operator]
        result = f"{{0}} ? l {others[0]} r : {{1}} != (l {operator} r)" if len(others) == 2 else f"{{0}} != (l {operator} r)"
        call = "[](const auto& l, const auto& r) {{ return " + result + "; }}("
        yield [f"`{operator}` -> `{other}`" for other in others], [*around(start, end, call, ")", depth), (*gap, ", ")]
    if operator in ("&&", "||"):
        test, otherwise = ("!=", "{0}") if operator == "&&" else ("==", "!{0}")
        edits = [*around(start, end, "(bool(", f") : {otherwise})", depth), (*gap, f") {test} {{0}} ? bool(")]
        yield [f"`{operator}` swapped"], edits


def without_constexpr(declaration, source):
    """Returns the edit that lets a constant or a constexpr function depend on the environment, if it needs one."""
    start = source.rfind("\n", 0, declaration.location.offset)
    found = re.search(r"(inline )?constexpr", source[start : declaration.location.offset])
    if not found:
        return []
    is_local = declaration.semantic_parent.kind in FUNCTIONS
    keyword = "inline" if declaration.kind in FUNCTIONS else "const" if is_local else "inline const"
    return [(start + found.start(), INNERMOST, start + found.end(), keyword)]


def is_fixed_at_compile_time(node, source, sources):
    if node.kind == CursorKind.VAR_DECL:
        if "array<" in source[node.extent.start.offset : node.extent.end.offset]:
            return True
        line = source[source.rfind("\n", 0, node.location.offset) : node.location.offset]
        use = rf"(array<[^>]*|static_assert.*)\b{node.spelling}\b"
        return "constexpr" in line and any(re.search(use, each) for each in sources.values())
    return node.kind in COMPILE_TIME or source.startswith(("assert(", "if constexpr"), node.extent.start.offset)


def cpp_mutants(node, parents, sources):
    path = Path(str(node.location.file))
    if path not in sources or is_fixed_at_compile_time(node, sources[path], sources):
        return
    source = sources[path]
    declarations = [each for each in parents if each.kind in FUNCTIONS or each.kind == CursorKind.VAR_DECL]
    for descriptions, edits in cpp_changes(node, parents, source) if parents else []:
        numbers = [next(ids) for _ in descriptions]
        tests = [f"is_mutant({number})" for number in numbers]
        edits = [(*place, text.format(*tests)) for *place, text in edits]
        edits += [edit for each in declarations for edit in without_constexpr(each, source)]
        for number, change in zip(numbers, descriptions):
            yield Mutant(path, node.location.line, f"col {node.location.column} {change}", number, numbers[0], edits)
    for child in node.get_children():
        yield from cpp_mutants(child, [*parents, node], sources)


def find_mutants(include):
    sources = {path: path.read_text(encoding="latin-1") for path in sorted(include.rglob("*.[hi]pp"))}
    headers = "tranca", "adapters/context", "adapters/function", "adapters/pool"
    main = "".join(f"#include <tranca/{name}.hpp>\n" for name in headers)
    unit = Index.create().parse("all.cpp", ["-std=c++17", f"-I{include}"], [("all.cpp", main)])
    errors = [each for each in unit.diagnostics if each.severity >= Diagnostic.Error]
    if errors:
        raise SystemExit(f"survey: cannot parse the library: {errors[0]}")
    mutants = [each for path, source in sources.items() for each in lua_mutants(path, source)]
    return mutants + [each for node in unit.cursor.get_children() for each in cpp_mutants(node, [], sources)]
