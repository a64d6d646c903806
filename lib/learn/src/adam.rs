//! The optimiser Adam, with clipped gradients.

/// How much of the mean of the gradients, and of their squares, a step keeps: the method's usual values.
const DECAY: (f32, f32) = (0.9, 0.999);
/// The largest Euclidean length of a gradient.
const MAX_NORM: f32 = 1.0;

/// The running means for each weight of a network.
pub(crate) struct Adam {
    moments: Vec<(f32, f32)>,
    /// The share that the initial zeros still have in the means.
    bias: (f32, f32),
}

impl Adam {
    pub(crate) fn new(weights: usize) -> Self {
        Self { moments: vec![(0.0, 0.0); weights], bias: (1.0, 1.0) }
    }

    /// Moves each weight against its gradient, by about `rate`.
    pub(crate) fn step(&mut self, weights: &mut [f32], gradients: &[f32], rate: f32) {
        let norm = libm::sqrtf(gradients.iter().map(|gradient| gradient * gradient).sum());
        let scale = MAX_NORM / norm.max(MAX_NORM);
        self.bias = (self.bias.0 * DECAY.0, self.bias.1 * DECAY.1);
        for ((weight, gradient), (mean, square)) in weights.iter_mut().zip(gradients).zip(&mut self.moments) {
            let gradient = gradient * scale;
            *mean = DECAY.0 * *mean + (1.0 - DECAY.0) * gradient;
            *square = DECAY.1 * *square + (1.0 - DECAY.1) * gradient * gradient;
            let deviation = libm::sqrtf(*square / (1.0 - self.bias.1));
            *weight -= rate * *mean / (1.0 - self.bias.0) / (deviation + 1e-8);
        }
    }
}
