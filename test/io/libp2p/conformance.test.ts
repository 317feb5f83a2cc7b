import { transportConformance } from '../../conformance/transport.ts';
import { libp2pWorld } from './support.ts';

transportConformance('libp2p', () => libp2pWorld());
transportConformance('WebSocket', () => libp2pWorld(() => true), ' [full]');
transportConformance('TCP and WebSocket', () => libp2pWorld((name) => name === 'b'), ' [full]');
