# Functions that unpack binary packages of a newer Debian or Ubuntu release into a directory, without installing
# anything or requiring root. A script that sources this file must define `give_up REASON...`, which reports and exits.
#
#   newer_debian_suite                       prints the codename of the installed release, if it has one
#   newer_debian_open DIRECTORY SUITE        creates the private apt configuration that the functions below use
#   newer_debian_update                      downloads the package lists
#   newer_debian_depends PACKAGE...          prints the direct dependencies, one per line
#   newer_debian_unpack ROOT PACKAGE...      replaces ROOT with the contents of these packages, without dependencies
#
# The packages come from the machine's configured sources, with the suite name replaced. Only newer_debian_open calls
# give_up. The other functions return a nonzero status on failure, and their diagnostics are meant for a log file.

# shellcheck source=/dev/null
newer_debian_suite() { (. /etc/os-release && echo "${VERSION_CODENAME-}"); }

newer_debian_open() {
    newer_debian_directory=$1
    # These characters have a special meaning in apt.conf.
    [[ $1 != *[\"\;\\]* && $1 != *$'\n'* ]] || give_up "apt cannot handle the path $1"
    local tool
    for tool in apt-get apt-cache dpkg; do
        command -v $tool >/dev/null || give_up "$tool is not installed"
    done
    newer_debian_sources "$(newer_debian_suite)" "$2"
    newer_debian_configuration
}

# Errors are ignored because an unrelated source may lack the suite. A real problem makes the download fail later.
newer_debian_update() { newer_debian_apt get update || true; }

newer_debian_apt() {
    local tool=apt-$1
    shift
    timeout 300 "$tool" -q -c "$newer_debian_directory/apt.conf" "$@"
}

# Copies the machine's sources for suite $1, substituting suite $2. The suite is the word after the URI in the one-line
# format, and the Suites field in the deb822 format.
newer_debian_sources() {
    local this_suite=$1 next_suite=$2 sources=$newer_debian_directory/sources file
    rm -rf "$sources"
    mkdir -p "$sources"
    for file in /etc/apt/sources.list /etc/apt/sources.list.d/*.list; do
        [[ -f $file ]] || continue
        sed -nE "/^[[:space:]]*deb[[:space:]]/{
            s/^([[:space:]]*deb[[:space:]]+(\[[^]]*\][[:space:]]+)?[^[:space:]]+[[:space:]]+)$this_suite([^[:space:]]*)/\1$next_suite\3/p
        }" "$file" >>"$sources/derived.list"
    done
    for file in /etc/apt/sources.list.d/*.sources; do
        [[ -f $file ]] || continue
        awk -v this="$this_suite" -v next_suite="$next_suite" '
            BEGIN { RS = ""; FS = "\n" }
            {
                stanza = ""; wanted = 0; binary = 0
                for (i = 1; i <= NF; i++) {
                    line = $i
                    if (tolower(line) ~ /^suites:/ && index(line, this)) { gsub(this, next_suite, line); wanted = 1 }
                    if (tolower(line) ~ /^types:/ && line ~ /[: \t]deb([ \t]|$)/) binary = 1
                    if (tolower(line) ~ /^enabled:[ \t]*(no|false)/) binary = 0
                    stanza = stanza line "\n"
                }
                if (wanted && binary) print stanza
            }' "$file" >>"$sources/derived.sources"
    done
    find "$sources" -type f -empty -delete
    [[ -n $(find "$sources" -type f) ]] || give_up "no configured package source refers to $this_suite"
}

# Redirects everything that apt writes to the private directory, and disables the system's update hooks.
newer_debian_configuration() {
    local apt=$newer_debian_directory
    mkdir -p "$apt"/{state/lists/partial,cache/archives/partial}
    : >"$apt/status"
    cat >"$apt/apt.conf" <<CONF
Dir::Etc::sourcelist "/dev/null";
Dir::Etc::sourceparts "$apt/sources";
Dir::State "$apt/state";
Dir::State::lists "$apt/state/lists";
Dir::State::status "$apt/status";
Dir::Cache "$apt/cache";
Dir::Cache::archives "$apt/cache/archives";
Dir::Log "$apt";
Acquire::Languages "none";
Acquire::Retries "2";
Acquire::IndexTargets::deb::DEP-11::DefaultEnabled "false";
Acquire::IndexTargets::deb::DEP-11-icons-small::DefaultEnabled "false";
Acquire::IndexTargets::deb::DEP-11-icons::DefaultEnabled "false";
Acquire::IndexTargets::deb::DEP-11-icons-hidpi::DefaultEnabled "false";
APT::Sandbox::User "";
#clear APT::Update::Pre-Invoke;
#clear APT::Update::Post-Invoke;
#clear APT::Update::Post-Invoke-Success;
CONF
}

# Skips virtual packages, which apt prints in angle brackets.
newer_debian_depends() {
    newer_debian_apt cache depends "$@" | sed -nE 's/^[ |]*(Pre)?Depends: ([^<: ]+).*$/\2/p' | sort -u
}

newer_debian_unpack() {
    local root=$1 packages=$newer_debian_directory/packages package
    shift
    rm -rf "$packages" "$root" "$root.new"
    mkdir -p "$packages" "$root.new"
    (cd "$packages" && newer_debian_apt get download "$@") || return
    for package in "$packages"/*.deb; do
        dpkg -x "$package" "$root.new" || return
    done
    mv "$root.new" "$root"
    rm -rf "$packages"
}
