CREATE TABLE "Job" (id text PRIMARY KEY, kind text, "user" text, "runId" text, "requestedAt" float8);
CREATE TABLE "Call" (id serial PRIMARY KEY, job text, attempt int, node text, release int, "startedAt" float8, "endedAt" float8);
CREATE TABLE "Customer" (name text PRIMARY KEY, email text);
