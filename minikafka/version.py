"""The version number. It has a module of its own, so that the code that prints it need not import the public names."""

__all__ = ["__version__"]

__version__ = "0.14.0.dev0"
