"""Runs a program in any language as a process, on a cluster with real sockets."""
