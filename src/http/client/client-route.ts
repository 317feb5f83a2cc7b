/** Serves the Python client as one file. */
import { readdir, readFile } from 'node:fs/promises';
import path from 'node:path';
import type { FastifyInstance } from 'fastify';
import { pythonClientFolder } from '../../programs.ts';
import { route } from '../server/route.ts';
import { joinPython } from './join-python.ts';

export function clientRoute(app: FastifyInstance): void {
  let joined: string | undefined;
  route(
    app,
    'GET',
    '/client/skein.py',
    {
      summary: 'Download the Python client',
      description: 'It is one file, and needs only the standard library of Python 3.9 or later.',
      // The file is the same on every node and contains nothing about the cluster.
      role: 'anyone',
      answer: 'bytes',
    },
    async (_request, reply) =>
      reply.type('text/x-python; charset=utf-8').send((joined ??= await readPythonClient())),
  );
}

export async function readPythonClient(): Promise<string> {
  const parts = new Map<string, string>();
  for (const name of await readdir(pythonClientFolder))
    if (name.endsWith('.py'))
      parts.set(name.slice(0, -3), await readFile(path.join(pythonClientFolder, name), 'utf8'));
  return joinPython(parts);
}
