# Fits a line to noisy points with several learning rates, and reports the best fit.
name: python
params:
  slope: { type: number, default: 2 }
modules:
  generate:
    uses: ./steps.py#generate
    outputs: { points: points.json }
    cache: true
  train:
    needs: [generate]
    foreach: [0.0001, 0.01, 0.5]
    uses: ./steps.py#train
    inputs:
      POINTS: ${{ needs.generate.outputs.points }}
    cache: true
  report:
    needs: [train]
    uses: ./steps.py#report
    outputs: { report: report.txt }
