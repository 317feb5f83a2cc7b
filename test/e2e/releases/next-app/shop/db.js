import { PrismaPg } from '@prisma/adapter-pg';
import { PrismaClient } from './generated/client.ts';

const connectionString = process.env.DATABASE_URL ?? 'postgresql:///unset?host=/nonexistent';

export const db = new PrismaClient({ adapter: new PrismaPg({ connectionString }) });
