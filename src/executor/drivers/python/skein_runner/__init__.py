"""Runs Python functions for the supervisor. It needs only the standard library of Python 3.9."""
