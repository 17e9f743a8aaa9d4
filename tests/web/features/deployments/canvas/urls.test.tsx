import { render, screen } from '@testing-library/react';
import { expect, it } from 'vitest';
import { UrlList } from '../../../../../labextension/src/features/deployments/canvas/UrlList.js';

it('shows every URL, as a link only when a browser can open it', () => {
  const node = { node: 'n', name: '' };
  const urls = [
    { kind: 'http', method: 'GET', url: 'http://127.0.0.1:1880/stock' },
    { kind: 'http', method: 'GET', url: 'http://127.0.0.1:1880/stock/:id' },
    { kind: 'http', method: 'POST', url: 'http://127.0.0.1:1880/orders' },
    { kind: 'websocket', method: '', url: 'ws://127.0.0.1:1880/live' }
  ] as const;
  render(
    <UrlList
      of={{ urls: urls.map(url => ({ ...node, ...url })), url_notes: ['Port 1881 is in use.'] }}
    />
  );
  expect(screen.getAllByRole('listitem').map(item => item.textContent)).toEqual([
    'GET http://127.0.0.1:1880/stock',
    'GET http://127.0.0.1:1880/stock/:id',
    'POST http://127.0.0.1:1880/orders',
    'websocket ws://127.0.0.1:1880/live',
    'Port 1881 is in use.'
  ]);
  expect(screen.getByRole('link').getAttribute('href')).toBe('http://127.0.0.1:1880/stock');
});
