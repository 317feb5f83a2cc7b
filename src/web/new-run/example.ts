/**
 * The example pipeline for new users. It produces a list, runs a module for each item, and ends
 * with a final module.
 */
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
