/** Sends a plain-text mail. The server's own words are not reported, since they may quote the login. */
import { once } from 'node:events';
import { connect } from 'node:net';
import { createTransport } from 'nodemailer';
import type { MailAddress } from '../../../pipeline/text/notify-address.ts';
import type { SendResult } from '../../../ports/notifier.ts';
import { connectionFailure } from './connection-failure.ts';
import { MAIL_REPLY_BYTES_MAX } from './limits.ts';

export interface Mail {
  readonly id: string;
  readonly subject: string;
  readonly text: string;
}

interface SmtpError {
  readonly code?: string;
  readonly command?: string;
  readonly message?: string;
  readonly responseCode?: number;
}

export async function sendMail(
  { host, port, encryption, credentials, from, to }: MailAddress,
  { id, subject, text }: Mail,
  signal: AbortSignal,
): Promise<SendResult> {
  // Nodemailer cannot abort a delivery, so it gets a socket that can be destroyed.
  const connection = connect({ host, port, signal }).on('error', () => {});
  try {
    await once(connection, 'connect');
    const { rejected } = await createTransport({
      connection,
      host,
      secure: encryption === 'tls',
      requireTLS: encryption === 'starttls',
      ignoreTLS: encryption === 'none',
      maxResponseSize: MAIL_REPLY_BYTES_MAX,
      ...(credentials && { auth: { user: credentials.user, pass: credentials.password } }),
    }).sendMail({
      from: { name: 'Skein', address: from },
      to: to.map((address) => ({ name: '', address })),
      messageId: `<${id}@${from.slice(from.indexOf('@') + 1)}>`,
      // This header keeps vacation responders from answering (RFC 3834).
      headers: { 'Auto-Submitted': 'auto-generated' },
      subject,
      text,
    });
    if (rejected.length === 0) return { type: 'delivered' };
    const error = `the mail server rejected ${rejected.length} of ${to.length} recipients; check \`to\``;
    return { type: 'refused', error };
  } catch (error) {
    return failure(error as SmtpError);
  } finally {
    connection.destroy();
  }
}

function failure(error: SmtpError): SendResult {
  const { code, command = '', message = '', responseCode } = error;
  if (responseCode !== undefined && responseCode >= 400)
    return {
      type: responseCode < 500 ? 'retry' : 'refused',
      error: `the mail server answered ${responseCode}${stageOf(command)}`,
    };
  // Nodemailer overwrites the code of a TLS error, so only its message tells the cause.
  if (code === 'ESOCKET' || code === 'ETLS')
    return connectionFailure({
      code: /certificate/i.test(message) ? 'CERT' : /SSL|TLS/.test(message) ? 'EPROTO' : 'EPIPE',
    });
  return connectionFailure(error);
}

function stageOf(command: string): string {
  if (command.startsWith('AUTH')) return ' to the login; check the user and the password';
  switch (command) {
    case 'STARTTLS':
      return ' to STARTTLS; use smtps://, or add starttls=false to send without encryption';
    case 'MAIL FROM':
      return ' to the sender; check `from`, and whether the server requires a login or TLS';
    case 'RCPT TO':
      return ' to the recipients; check `to`, and whether the server requires a login';
    default:
      return '';
  }
}
