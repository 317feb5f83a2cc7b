/**
 * Parses the address of a notification receiver. Its scheme can select the format. An address is
 * usually a secret, so no error message repeats any part of it.
 */
import type { NotifyFormat } from '../../records/automation/notifications.ts';
import { ADDRESS_LENGTH_MAX } from '../../records/limits.ts';

export { eventNames, notifyFormats } from '../../records/automation/notifications.ts';
export type { NotifyFormat };

const MAIL_RECIPIENTS_MAX = 20;

export const ADDRESS_FORMS =
  'https://HOST/PATH, ntfy+https://HOST/TOPIC, slack+https://HOST/PATH or smtp://HOST?to=ADDRESS';

export interface Credentials {
  readonly user: string;
  readonly password: string;
}

interface Common {
  readonly credentials: Credentials | undefined;
}

export interface HookAddress extends Common {
  readonly format: 'json' | 'slack';
  /** Where to post, without the credentials. */
  readonly url: URL;
}

export interface NtfyAddress extends Common {
  readonly format: 'ntfy';
  /** The root of the server, which accepts messages as JSON. */
  readonly url: URL;
  readonly topic: string;
}

export interface MailAddress extends Common {
  readonly format: 'email';
  readonly host: string;
  readonly port: number;
  readonly encryption: 'tls' | 'starttls' | 'none';
  readonly from: string;
  readonly to: readonly string[];
}

export type Address = HookAddress | NtfyAddress | MailAddress;

/** Says why a text is not an address. `fault` completes a sentence that starts with "the address". */
export interface AddressFault {
  readonly fault: string;
}

const SCHEME = /^(?:(?:(?:ntfy|slack)\+)?(https?)|(smtps?)):\/\/(?=[^/])/i;
const TOPIC = /^[\w-]{1,64}$/;
const MAILBOX = /^[\w.!#$%&'*+/=?^`{|}~-]{1,64}@[A-Za-z0-9][A-Za-z0-9.-]{0,252}$/;
const LOOPBACK = /^(?:localhost|127(?:\.\d+){3}|::1)$/i;

/** The starts of addresses that select a format. Two public services need no prefix. */
const formatsByStart: readonly (readonly [RegExp, NotifyFormat])[] = [
  [/^smtps?:/i, 'email'],
  [/^(?:ntfy\+|https:\/\/(?:[^/]*@)?ntfy\.sh\/)/i, 'ntfy'],
  [/^(?:slack\+|https:\/\/hooks\.slack\.com\/services\/)/i, 'slack'],
];

export function impliedFormat(text: string): NotifyFormat | undefined {
  return formatsByStart.find(([start]) => start.test(text))?.[1];
}

const TEAMS_HOOK =
  /^https:\/\/[\w.-]+\.(?:logic\.azure\.(?:com|us)|api\.powerplatform\.com|webhook\.office\.com)(?::\d+)?\//i;

/** Whether an address is one of Microsoft's workflows or connectors, which post to Teams. */
export function isTeamsHook(text: string): boolean {
  return TEAMS_HOOK.test(text);
}

export function hasKnownScheme(text: string): boolean {
  return SCHEME.test(text);
}

/** @param wanted The format to use if the address does not imply one. */
export function parseAddress(text: string, wanted: NotifyFormat = 'json'): Address | AddressFault {
  if (text === '') return { fault: 'is empty' };
  if (text.length > ADDRESS_LENGTH_MAX)
    return { fault: `is longer than ${ADDRESS_LENGTH_MAX} characters` };
  if (/[\s\p{Cc}]/u.test(text)) return { fault: 'contains a space or a control character' };
  const [start, web, mail] = SCHEME.exec(text) ?? [];
  if (start === undefined) return { fault: 'does not start with a known scheme and a host' };
  const plain = `${web ?? mail}://${text.slice(start.length)}`;
  const url = URL.canParse(plain) ? new URL(plain) : null;
  // A fragment is never sent, so a `#` is most likely part of a password.
  if (url === null || url.hostname === '' || text.includes('#'))
    return { fault: 'is not a valid URL; write @ # / ? in a password as %40 %23 %2F %3F' };
  const format = impliedFormat(text) ?? wanted;
  if (wanted !== 'json' && wanted !== format)
    return { fault: `is for the format ${format}, not ${wanted}` };
  if (format === 'email' && mail === undefined)
    return { fault: 'must start with smtp:// or smtps:// for the format email' };
  try {
    const common = { credentials: credentialsOf(url) };
    const { user, password = '' } = common.credentials ?? {};
    if (user === '' && !/^[!-~]+$/.test(password))
      return { fault: 'has a token with characters that are not printable ASCII' };
    url.username = '';
    url.password = '';
    if (format === 'email') return mailAddress(url, common);
    if (format === 'ntfy') return ntfyAddress(url, common);
    return { ...common, format, url };
  } catch (error) {
    if (error instanceof URIError) return { fault: 'has an invalid escape; write % as %25' };
    throw error;
  }
}

function credentialsOf({ username, password }: URL): Credentials | undefined {
  if (username === '' && password === '') return undefined;
  return { user: decodeURIComponent(username), password: decodeURIComponent(password) };
}

function ntfyAddress(url: URL, common: Common): NtfyAddress | AddressFault {
  const path = url.pathname.replace(/\/$/, '');
  const topic = path.slice(path.lastIndexOf('/') + 1);
  if (!TOPIC.test(topic) || url.search !== '')
    return { fault: 'must end with an ntfy topic of 1 to 64 letters, digits, - or _' };
  url.pathname = path.slice(0, -topic.length);
  return { ...common, format: 'ntfy', url, topic };
}

function mailAddress(url: URL, common: Common): MailAddress | AddressFault {
  // In a form, `+` means a space, but here it is part of a mailbox such as `ops+skein@example.com`.
  const query = new URLSearchParams(url.search.replaceAll('+', '%2B'));
  const isKnown = (key: string): boolean => ['to', 'from', 'starttls'].includes(key);
  if (url.pathname.length > 1 || ![...query.keys()].every(isKnown))
    return { fault: 'may have only the settings `to`, `from` and `starttls` after the host' };
  const to = query.getAll('to').flatMap((list) => list.split(','));
  if (to.length === 0 || to.length > MAIL_RECIPIENTS_MAX)
    return { fault: `must name 1 to ${MAIL_RECIPIENTS_MAX} recipients, as in ?to=me@example.com` };
  const { user = '', password } = common.credentials ?? {};
  if (password !== undefined && (user === '' || password === ''))
    return { fault: 'must have both a user and a password, or neither' };
  const from = query.get('from') ?? (MAILBOX.test(user) ? user : to[0]!);
  if (![from, ...to].every((mailbox) => MAILBOX.test(mailbox)))
    return { fault: 'has a `to` or `from` that is not of the form NAME@DOMAIN' };
  const host = url.hostname.replace(/^\[(.*)\]$/, '$1');
  const isTls = url.protocol === 'smtps:';
  const starttls = query.get('starttls') ?? String(!LOOPBACK.test(host));
  if (!['true', 'false'].includes(starttls) || (isTls && query.has('starttls')))
    return { fault: 'may set `starttls` only to true or false, and only with smtp://' };
  const encryption = isTls ? 'tls' : starttls === 'true' ? 'starttls' : 'none';
  const port = Number(url.port) || { tls: 465, starttls: 587, none: 25 }[encryption];
  return { ...common, format: 'email', host, port, encryption, from, to };
}
