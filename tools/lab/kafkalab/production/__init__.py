"""A cluster with applications, and its recording."""
