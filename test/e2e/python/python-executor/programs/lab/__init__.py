"""A project whose modules the programs in compare.py and importable.py call."""
