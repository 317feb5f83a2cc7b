# Fits a line by gradient descent, once for each combination of learning rate and number of epochs.
#
#   skein run examples/sweep
#   skein runs results latest --sort loss
#   skein run examples/sweep -p 'rates=[0.01,0.1,0.5]'    runs only the new combinations
name: sweep
source: ['*.py']
params:
  rates: { default: '[0.01, 0.1]', description: Learning rates as a JSON list }
modules:
  fit:
    strategy:
      matrix:
        rate: ${{ fromJSON(params.rates) }}
        epochs: [10, 100]
      fail-fast: false
    requires: { tools: [python3] }
    # Neither a new rate nor an edit of any other file repeats a fit.
    cache: strict
    source: [fit.py]
    run: python3 fit.py --rate ${{ matrix.rate }} --epochs ${{ matrix.epochs }} >> "$SKEIN_OUTPUT"
