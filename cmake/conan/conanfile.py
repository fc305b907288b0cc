# The recipe for Conan 2. It uses the system's hiredis.
#
#   conan create cmake/conan      then require tranca/VERSION, and find_package(tranca)
import os
import re

from conan import ConanFile
from conan.tools.build import check_min_cppstd
from conan.tools.cmake import CMake, CMakeToolchain, cmake_layout
from conan.tools.files import copy, load
from conan.tools.system.package_manager import Apt


class Tranca(ConanFile):
    name = "tranca"
    description = "Distributed locks and semaphores for C++, backed by Redis"
    license = "MIT"
    topics = ("redis", "lock", "mutex", "semaphore", "redlock")
    settings = "os", "compiler", "build_type", "arch"
    package_type = "library"
    options = {"shared": [True, False]}
    default_options = {"shared": False}

    @property
    def _tree(self):
        return os.path.join(self.recipe_folder, "..", "..")

    def export_sources(self):
        for pattern in "CMakeLists.txt", "LICENSE", "cmake/*", "docs/*", "include/*", "src/*":
            copy(self, pattern, self._tree, self.export_sources_folder)

    def set_version(self):
        project = load(self, os.path.join(self._tree, "CMakeLists.txt"))
        self.version = re.search(r"VERSION (\d+\.\d+\.\d+)", project).group(1)

    def validate(self):
        check_min_cppstd(self, 17)

    def system_requirements(self):
        Apt(self).install(["libhiredis-dev"], check=True)

    def layout(self):
        cmake_layout(self)

    def generate(self):
        toolchain = CMakeToolchain(self)
        for part in "TESTS", "EXAMPLES", "BENCH":
            toolchain.cache_variables[f"TRANCA_BUILD_{part}"] = False
        toolchain.generate()

    def build(self):
        cmake = CMake(self)
        cmake.configure()
        cmake.build()

    def package(self):
        CMake(self).install()
        copy(self, "LICENSE", self.source_folder, os.path.join(self.package_folder, "licenses"))

    def package_info(self):
        # The library's own package files know what it was built with.
        self.cpp_info.set_property("cmake_find_mode", "none")
        self.cpp_info.builddirs = [os.path.join("lib", "cmake", "tranca")]
        self.cpp_info.libs = ["tranca"]
        self.cpp_info.defines = ["TRANCA_COMPILED_LIB"]
