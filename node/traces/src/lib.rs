//! Distributed traces: sampling, propagation and export over OTLP.
