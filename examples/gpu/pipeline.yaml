# Trains one model for each learning rate on a GPU of its own, and then evaluates on two GPUs.
# The commands only print their devices, so declared GPUs are enough to try it:
#
#   skein --gpu demo:memory=24GB --gpu demo:memory=24GB
#   skein run --logs examples/gpu
name: gpu
modules:
  train:
    strategy:
      matrix:
        rate: [0.001, 0.01, 0.1]
    requires:
      gpu: { count: 1, memory: 16GB }
    run: |
      echo "training with rate ${{ matrix.rate }} on GPU $CUDA_VISIBLE_DEVICES"
      sleep 1
  evaluate:
    needs: [train]
    requires: { gpu: 2 }
    run: |
      echo "evaluating on GPUs $CUDA_VISIBLE_DEVICES"
      echo "devices=$CUDA_VISIBLE_DEVICES" >> "$SKEIN_OUTPUT"
