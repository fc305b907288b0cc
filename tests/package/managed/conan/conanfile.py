# Builds and runs the consumer in ../find_package, or with C++17 that in ../core_only, against the newly created package.
import os

from conan import ConanFile
from conan.tools.build import valid_min_cppstd
from conan.tools.cmake import CMake, cmake_layout


class Consumer(ConanFile):
    settings = "os", "compiler", "build_type", "arch"
    generators = "CMakeToolchain"

    def requirements(self):
        self.requires(self.tested_reference_str)

    def layout(self):
        cmake_layout(self)

    def build(self):
        cmake = CMake(self)
        cmake.configure(build_script_folder="../find_package" if valid_min_cppstd(self, 20) else "../core_only")
        cmake.build()

    def test(self):
        self.run(os.path.join(self.cpp.build.bindir, "consumer"), env="conanrun")
