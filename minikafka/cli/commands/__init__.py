"""The commands, their options and their help.

Each module adds its commands to a group named `commands`, in which `command_line.py` looks them up.
Help and completion load all of these modules, so a command imports the module that does its work
only when it runs.
"""
