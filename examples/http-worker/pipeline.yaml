# Two of these modules run on HTTP workers. Start worker.py and worker.sh first; see
# docs/reference/http-workers.md.
name: http-worker
params:
  text: { default: the quick fox and the lazy dog }
  seconds: { type: number, default: 1, description: How long each worker takes }
modules:
  write:
    run: |
      mkdir pages
      echo "${{ params.text }}" > "pages/page 1.txt"
      echo "the end" > "pages/page 2.txt"
    outputs: { pages: pages }
  count:
    needs: write
    worker: count-words
    with:
      seconds: ${{ params.seconds }}
    inputs:
      PAGES: ${{ needs.write.outputs.pages }}
    outputs: { counts: counts.json }
  shout:
    needs: count
    worker: shout
    with:
      text: ${{ needs.count.outputs.word }}
      seconds: ${{ params.seconds }}
  report:
    needs: [count, shout]
    inputs:
      COUNTS: ${{ needs.count.outputs.counts }}
    run: |
      echo "${{ needs.shout.outputs.text }} is the most frequent of ${{ needs.count.outputs.total }} words"
      cat "$COUNTS"
