"""The points of accounting 9, played from outside. Used by `accounting_peer.py`."""
