"""Clients, peers and process management for the tests. This package contains no tests."""
