//! A fully connected layer.

use std::ops::Range;

/// The place of a layer among all weights of a network: a row for each input, then a row of biases.
#[derive(Clone, Copy)]
pub(crate) struct Dense {
    pub(crate) start: usize,
    pub(crate) inputs: usize,
    pub(crate) outputs: usize,
}

impl Dense {
    fn row(self, input: usize) -> Range<usize> {
        self.start + input * self.outputs..self.start + (input + 1) * self.outputs
    }

    pub(crate) fn biases(self) -> Range<usize> {
        self.row(self.inputs)
    }

    /// Returns the rows that contribute, with their factors. A one-hot input thus costs one row.
    fn active(self, input: &[f32]) -> impl Iterator<Item = (Range<usize>, f32)> {
        let factors = input.iter().copied().chain([1.0]).enumerate();
        factors.filter(|(_, factor)| *factor != 0.0).map(move |(index, factor)| (self.row(index), factor))
    }

    /// Returns the outputs, before any activation.
    pub(crate) fn forward(self, weights: &[f32], input: &[f32]) -> Vec<f32> {
        let mut output = vec![0.0; self.outputs];
        self.active(input).for_each(|(row, factor)| add(&mut output, &weights[row], factor));
        output
    }

    /// Adds the gradients of the weights, given `errors`, the gradients of the outputs.
    pub(crate) fn accumulate(self, gradients: &mut [f32], input: &[f32], errors: &[f32]) {
        self.active(input).for_each(|(row, factor)| add(&mut gradients[row], errors, factor));
    }

    /// Returns the gradient of one input.
    pub(crate) fn backward(self, weights: &[f32], input: usize, errors: &[f32]) -> f32 {
        weights[self.row(input)].iter().zip(errors).map(|(weight, error)| weight * error).sum()
    }
}

fn add(sums: &mut [f32], values: &[f32], factor: f32) {
    sums.iter_mut().zip(values).for_each(|(sum, value)| *sum += value * factor);
}
