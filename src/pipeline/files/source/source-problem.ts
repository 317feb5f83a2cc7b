/** An error whose message continues a sentence that starts with "`source`". */
export class SourceProblem extends Error {
  readonly hint: string;

  constructor(message: string, hint = '') {
    super(message);
    this.hint = hint;
  }
}
