/** The page that a browser gets when it opens the node under a name that the node does not accept. */
import { createHash } from 'node:crypto';
import type { FastifyReply } from 'fastify';

const STYLE = [
  ':root{color-scheme:light dark;font:15px/1.5 system-ui,sans-serif}',
  'main{max-width:34rem;margin:15vh auto;padding:0 1rem;overflow-wrap:anywhere}',
  'h1{font-size:1.4rem}',
  'pre{padding:.7rem 1rem;border-radius:7px;background:#131826;color:#d7dce8;white-space:pre-wrap}',
].join('');
const POLICY = `default-src 'none'; style-src 'sha256-${createHash('sha256').update(STYLE).digest('base64')}'`;

/**
 * Sends the page. It names nothing about the node, because a DNS rebinding attack can read it.
 * @param name A result of `hostName`, which contains no markup.
 */
export function sendHostPage(reply: FastifyReply, name: string): FastifyReply {
  return reply.code(403).type('text/html; charset=utf-8').header('content-security-policy', POLICY)
    .send(`<!doctype html>
<html lang="en">
<meta name="viewport" content="width=device-width, initial-scale=1">
<title>Unknown host name · Skein</title>
<style>${STYLE}</style>
<main>
<h1>This node does not answer to ${name}</h1>
<p>Skein accepts only its own names, so that other websites cannot reach it through your browser.</p>
<p>Open it by its IP address or host name instead. If the name above is yours, restart the node with this option:</p>
<pre>--http-allow-host ${name}</pre>
</main>
`);
}
