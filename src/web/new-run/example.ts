/** A first run for whoever has none: a list, a step for each item, a step behind them. */
export const example = `name: hello
modules:
  words:
    description: Lists the words to greet with
    run: echo 'words=["hello","hola","bonjour"]' >> "$SKEIN_OUTPUT"
  greet:
    needs: [words]
    foreach: \${{ needs.words.outputs.words }}
    env:
      WORD: \${{ item }}
    run: echo "$WORD from $SKEIN_NODE"
  end:
    needs: [greet]
    run: echo "all greetings sent"
`;
