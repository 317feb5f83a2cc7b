# Stands in for training. The largest batch of a long sweep stays in progress.
pause=0.$((2 + SKEIN_ITEM_INDEX * 7 % 4))
loss=$(awk "BEGIN { printf \"%.3f\", 0.95 + (log($LR / 0.0012) ^ 2) / 9 + (log($BATCH / 56) ^ 2) / 5 }")
for ((epoch = 1; epoch <= EPOCHS; epoch++)); do
  echo "epoch $epoch/$EPOCHS on GPU $CUDA_VISIBLE_DEVICES"
  echo "$((epoch * 100 / EPOCHS))% epoch $epoch/$EPOCHS" >> "$SKEIN_PROGRESS"
  if ((BATCH == 128 && epoch > 10 + SKEIN_ITEM_INDEX % 5 * 3)); then pause=200; fi
  sleep "$pause"
done
node curve.ts "$loss"
echo "val_loss=$loss" >> "$SKEIN_OUTPUT"
awk "BEGIN { printf \"accuracy=%.3f\n\", 1 - $loss * 0.27 }" >> "$SKEIN_OUTPUT"
