"""The types of decoded requests, which exist only for type checkers, in `request_types.pyi`.

This empty module lets import-linter resolve their imports, because it does not read stubs.
"""
