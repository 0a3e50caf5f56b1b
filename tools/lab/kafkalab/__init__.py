"""The code of lab.py and production.py."""
