/** Serves the Python client as one file, and the OpenAPI document for generating other clients. */
import { readdir, readFile } from 'node:fs/promises';
import path from 'node:path';
import * as z from 'zod';
import { pythonClientFolder } from '../../programs.ts';
import { joinPython } from './join-python.ts';
import { operation } from '../server/operation.ts';

let joined: string | undefined;

export const clientOperations = [
  operation('GET /client/skein.py', {
    summary: 'Download the Python client',
    description: 'It is one file, and needs only the standard library of Python 3.9 or later.',
    // The file is the same on every node and contains nothing about the cluster.
    role: 'anyone',
    answer: 'bytes',
    handle: async (_services, { reply }) =>
      reply.type('text/x-python; charset=utf-8').send((joined ??= await readPythonClient())),
  }),
  operation('GET /api/v1/openapi.json', {
    summary: 'Get the OpenAPI 3.1 document',
    role: 'viewer',
    scoped: 'read',
    answer: z.looseObject({ openapi: z.string() }),
    handle: ({ openApi }) => openApi(),
  }),
];

export async function readPythonClient(): Promise<string> {
  const parts = new Map<string, string>();
  for (const name of await readdir(pythonClientFolder))
    if (name.endsWith('.py'))
      parts.set(name.slice(0, -3), await readFile(path.join(pythonClientFolder, name), 'utf8'));
  return joinPython(parts);
}
