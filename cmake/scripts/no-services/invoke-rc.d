#!/bin/sh
# Stands in for the system's program while cmake/scripts/bootstrap installs packages, so that they start no services.
exit 0
