name: transcode
params:
  crf: { type: integer, default: 23, description: Lower is better and larger }
modules:
  scan:
    run: echo "clips=[$(seq -f '"clip-%02g.mov"' -s , 24)]" >> "$SKEIN_OUTPUT"
  encode:
    needs: scan
    foreach: ${{ fromJSON(needs.scan.outputs.clips) }}
    limit: { key: nas, max: 4 }
    run: |
      for percent in 20 40 60 80; do
        echo "$percent% ${{ item }}" | tee -a "$SKEIN_PROGRESS"
        sleep $((SKEIN_ITEM_INDEX < 13 ? 1 : 200 + SKEIN_ITEM_INDEX * 9))
      done
  publish: { needs: encode, run: sleep 1 }
