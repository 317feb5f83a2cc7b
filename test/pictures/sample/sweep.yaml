name: resnet-sweep
source: [train.sh, curve.ts]
params:
  dataset: { default: cifar100, enum: [cifar10, cifar100], description: The training data }
  epochs: { type: integer, default: 30, min: 1, description: Passes over the data }
modules:
  prepare:
    cache: true
    run: sleep 2; echo "Prepared ${{ params.dataset }}"
  train:
    needs: prepare
    strategy:
      fail-fast: false
      matrix:
        batch: [32, 64, 128]
        lr: [0.0001, 0.0003, 0.001, 0.003, 0.01]
    requires: { gpu: 1 }
    timeout: 2h
    env: { LR: '${{ matrix.lr }}', BATCH: '${{ matrix.batch }}', EPOCHS: '${{ params.epochs }}' }
    outputs: { curve: loss.png }
    run: bash train.sh
  report:
    needs: train
    outputs: { report: report.md }
    run: printf '# Sweep\n\nThe best learning rate is **0.001**.\n' > report.md
