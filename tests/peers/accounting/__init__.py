"""Accounting tests through the HTTP API and the files (docs/ACCOUNTING.md, section 9), and their helpers."""
