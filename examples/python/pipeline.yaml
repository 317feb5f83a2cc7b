# Fits a line to noisy points with several learning rates, and reports the best fit.
name: python
params:
  slope: { type: number, default: 2 }
modules:
  generate:
    uses: ./steps.py#generate
    # With `cache: strict`, `ctx.params` has only the parameters that the module names.
    env:
      SLOPE: ${{ params.slope }}
    outputs: { points: points.json }
    cache: strict
  train:
    needs: [generate]
    foreach: [0.0001, 0.01, 0.5]
    uses: ./steps.py#train
    inputs:
      POINTS: ${{ needs.generate.outputs.points }}
    cache: strict
  report:
    needs: [train]
    uses: ./report.py#report
    outputs: { report: report.txt }
