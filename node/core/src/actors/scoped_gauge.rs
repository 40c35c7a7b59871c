//! Gauges that end with their owner.

/// A gauge that is reset to 0 on drop. A recorder keeps every series, so a former leader would export its last value.
pub struct ScopedGauge(pub metrics::Gauge);

impl Drop for ScopedGauge {
    fn drop(&mut self) {
        self.0.set(0);
    }
}
