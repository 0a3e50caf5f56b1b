"""The recording of groups.py, its truth, and the comparison of judge.py."""
