/** Lists the forms in which a program is likely to print a secret. */
import { singleQuote } from '../../core/text/shell-quote.ts';
import { tryOr } from '../../errors.ts';

/** Shorter lines and encodings of a secret are not masked, because they occur everywhere. */
const PART_BYTES_MIN = 6;

/** A shorter host name may be an ordinary word, such as `billing`. */
const HOST_LENGTH_MIN = 12;

/** The characters that shells add when they quote a value. */
export const QUOTING = /['"\\$]+/g;

/** The letters by which `$'…'` writes the control characters 7 to 13. */
const ESCAPE_LETTERS = 'abtnvfr';
const FIRST_LETTERED_CODE = 7;

/** The parts of a `URL` that can hold any text, with the delimiter that each begins with. */
const URL_PARTS = [
  ['password', ''],
  ['pathname', '/'],
  ['search', '?'],
  ['hash', '#'],
] as const;

/** Returns the value itself, its lines, and its URL, JSON and simplest shell encodings. */
export function textForms(value: string): string[] {
  const text = value.toWellFormed();
  const encoded = [...urlForms(text), ...jsonForms(text), ...shellForms(text)];
  const plain = [text, ...linesOf(text).filter(isLong)];
  return [...plain, ...encoded, ...plain.flatMap(edgeForms)].filter((form) => form !== '');
}

/**
 * If a text has `QUOTING` only at its ends, quoting leaves the rest as it is. Returns that rest with
 * each character that can then be next to it.
 */
function edgeForms(text: string): string[] {
  const [rest = '', ...others] = text.split(QUOTING).filter((part) => part !== '');
  if (rest === text || others.length > 0 || !isLong(rest)) return [];
  const start = text.indexOf(rest);
  const next = text[start + rest.length];
  return next === undefined ? [text.slice(start - 1)] : [rest + next, `${rest}\\`];
}

/**
 * Returns what remains of a shell's quoted forms without `QUOTING`. It returns nothing for a value
 * that no shell would change.
 */
export function unquotedForms(value: string): string[] {
  const text = value.toWellFormed();
  if (/^[\w%+./:=@-]*$/.test(text)) return [];
  const forms = [text, ...linesOf(text), ...shellForms(text)];
  return forms.map((form) => form.replaceAll(QUOTING, '')).filter(isLong);
}

function linesOf(text: string): string[] {
  return [...text.split(/[\r\n]+/), text.replaceAll(/\s+/g, ' ')].map((line) => line.trim());
}

function isLong(form: string): boolean {
  return Buffer.byteLength(form) >= PART_BYTES_MIN;
}

/** Returns the text inside single and double quotes, and in `$'…'` with a UTF-8 and an ASCII locale. */
function shellForms(text: string): string[] {
  const escape = (char: string): string => {
    if (char === "'" || char === '\\') return `\\${char}`;
    const letter =
      char === '\u001b' ? 'E' : ESCAPE_LETTERS[char.charCodeAt(0) - FIRST_LETTERED_CODE];
    if (letter !== undefined) return `\\${letter}`;
    return Array.from(Buffer.from(char), (byte) => `\\${byte.toString(8).padStart(3, '0')}`).join(
      '',
    );
  };
  return [
    singleQuote(text).slice(1, -1),
    text.replaceAll("'", `'"'"'`),
    text.replaceAll(/["$`\\]/g, '\\$&'),
    text.replaceAll(/['\\\p{Cc}]/gu, escape),
    text.replaceAll(/['\\]|[^ -~]/gu, escape),
  ];
}

/** Encoders differ in the characters that they leave alone, and in the case of the hex digits. */
function urlForms(text: string): string[] {
  const loose = encodeURIComponent(text);
  const strict = loose.replaceAll(/[!'()*]/g, (char) => `%${hex(char, 2).toUpperCase()}`);
  const form = new URLSearchParams([['', text]]).toString().slice(1);
  const forms = [loose, strict, form, encodeURI(text), ...urlClassForms(text)];
  forms.push(strict.replaceAll('%20', '+'), strict.replaceAll('%2F', '/'));
  return [...forms, ...forms.map((each) => each.replaceAll(/%../g, (code) => code.toLowerCase()))];
}

/**
 * Returns what the `URL` class makes of a value. Each part of a URL escapes other characters, and
 * the rules for `http` differ from those for a scheme such as `postgres`.
 */
function urlClassForms(text: string): string[] {
  const forms = ['http://', 'other://'].flatMap((scheme) => {
    const base = `${scheme}host/`;
    const assigned = URL_PARTS.flatMap(([part, delimiter]) =>
      // A setter drops a leading delimiter, which the value keeps after other text.
      ['', 'x'].map((before) => {
        const url = new URL(base);
        url[part] = before + text;
        return url[part].slice(delimiter.length + before.length);
      }),
    );
    // In the text of a whole URL, a `?` or `#` in the value starts the next part.
    const starts = ['', 'other:x', `${base}x`, `${base}?`, `${base}#`];
    if (!isHostName(scheme, text)) starts.push(scheme);
    const parsed = starts.map((start) => {
      const form = tryOr(() => new URL(start + text).href.slice(start.length), '');
      // The class adds a slash after a host.
      return text.endsWith('/') ? form : form.replace(/\/$/, '');
    });
    return [...assigned, ...parsed];
  });
  // A path loses its `..` segments, so what remains may be short.
  return [...new Set(forms)].filter(isLong);
}

/** Returns a long value as the `URL` class writes it as a host name, if that is another text. */
export function hostForms(value: string): string[] {
  const text = value.toWellFormed();
  if (text.length < HOST_LENGTH_MIN || !isHostName('http://', text)) return [];
  const { hostname } = new URL(`http://${text}`);
  return hostname.length < HOST_LENGTH_MIN || text.includes(hostname) ? [] : [hostname];
}

/**
 * Whether a text after a scheme is only a host and its port. The class rewrites such a text into
 * other words, such as `Billing` into `billing` and `@support` into `support`.
 */
function isHostName(scheme: string, text: string): boolean {
  const url = tryOr(() => new URL(scheme + text), undefined);
  if (url === undefined) return false;
  const { username, password, pathname, search, hash } = url;
  return [username, password, pathname.slice(1), search, hash].every((part) => part === '');
}

/** Returns what JavaScript, Python, PHP and Go write between the quotes. */
function jsonForms(text: string): string[] {
  const escape = (char: string): string => `\\u${hex(char, 4)}`;
  const plain = JSON.stringify(text).slice(1, -1);
  const ascii = plain.replaceAll(/[^ -~]/g, escape);
  return [plain, ascii, ascii.replaceAll('/', '\\/'), plain.replaceAll(/[<>&]/g, escape)];
}

function hex(char: string, digits: number): string {
  return char.charCodeAt(0).toString(16).padStart(digits, '0');
}

/**
 * Returns the base64 encodings of a value that follows 0, 1 or 2 other bytes, as a password does in
 * `user:password`. The characters at the edges are left out, since they depend on the neighbours.
 */
export function base64Forms(value: string): string[] {
  const bytes = Buffer.from(value);
  const forms = [0, 1, 2].map((before) =>
    Buffer.concat([Buffer.alloc(before), bytes])
      .toString('base64')
      .slice(Math.ceil((before * 4) / 3), Math.floor(((before + bytes.length) * 4) / 3)),
  );
  const long = forms.filter((form) => form.length >= PART_BYTES_MIN);
  return [...long, ...long.map((form) => form.replaceAll('+', '-').replaceAll('/', '_'))];
}
