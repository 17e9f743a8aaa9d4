/**
 * Renders a model's Markdown response from marked's tokens. HTML is shown as text. Images become
 * links, because loading a URL could leak the conversation to a third party.
 */

import type { MarkedToken, Token, Tokens } from 'marked';
import { Fragment, memo, useContext, type JSX, type ReactNode } from 'react';
import { CopyButton } from './buttons.js';
import { LexerContext, type ChatExtras } from './lexer.js';

/** Longer responses are shown as plain text: some Markdown takes quadratic time to parse. */
const MAX_CHARACTERS = 40_000;
const MAX_DEPTH = 24;

const ENTITIES: Readonly<Record<string, string>> = {
  amp: '&',
  lt: '<',
  gt: '>',
  quot: '"',
  '#39': "'",
  nbsp: '\u00a0'
};

export const AnswerText = memo(function AnswerText({ text }: { text: string }): JSX.Element {
  const lex = useContext(LexerContext);
  const tokens = lex && tokensOf(text, lex);
  return (
    <div className="vgd-chat-text">
      {tokens ? draw(tokens, 0) : <p className="vgd-chat-plain">{text}</p>}
    </div>
  );
});

/** A link for http, https and mailto URLs; otherwise only its text. */
export function Link({ href, children }: { href: string; children: ReactNode }): JSX.Element {
  if (!/^(https?:\/\/|mailto:)/i.test(href)) return <>{children}</>;
  return (
    <a href={href} title={href} target="_blank" rel="noopener noreferrer">
      {children}
    </a>
  );
}

function tokensOf(text: string, lex: ChatExtras['lexMarkdown']): Token[] | null {
  if (text.length > MAX_CHARACTERS) return null;
  try {
    return lex(text);
  } catch {
    return null; // nested too deeply for the stack
  }
}

function draw(tokens: readonly Token[], depth: number): ReactNode {
  return tokens.map((token, index) => (
    <Fragment key={index}>
      {depth > MAX_DEPTH ? token.raw : drawToken(token as MarkedToken, depth + 1)}
    </Fragment>
  ));
}

function drawToken(token: MarkedToken, depth: number): ReactNode {
  const inner = 'tokens' in token ? draw(token.tokens, depth) : null;
  switch (token.type) {
    case 'space':
    case 'def':
      return null;
    case 'paragraph':
      return <p>{inner}</p>;
    case 'heading':
      return token.depth <= 2 ? <h3>{inner}</h3> : <h4>{inner}</h4>;
    case 'blockquote':
      return <blockquote>{inner}</blockquote>;
    case 'strong':
      return <strong>{inner}</strong>;
    case 'em':
      return <em>{inner}</em>;
    case 'del':
      return <del>{inner}</del>;
    case 'br':
      return <br />;
    case 'hr':
      return <hr />;
    case 'codespan':
      return <code>{token.text}</code>;
    case 'code':
      return <Code token={token} />;
    case 'link':
      return <Link href={token.href}>{inner}</Link>;
    case 'image':
      return <Link href={token.href}>[image{token.text ? `: ${token.text}` : ''}]</Link>;
    case 'list': {
      const items = draw(token.items, depth);
      return token.ordered ? <ol start={Number(token.start)}>{items}</ol> : <ul>{items}</ul>;
    }
    case 'list_item':
      return <li>{inner}</li>;
    case 'checkbox':
      return token.checked ? '☑ ' : '☐ ';
    case 'table':
      return <Table token={token} depth={depth} />;
    case 'html':
      return token.block ? <p className="vgd-chat-plain">{token.text.trimEnd()}</p> : token.text;
    case 'escape':
      return token.text;
    case 'text':
      return (
        inner ??
        token.text.replaceAll(
          /&(amp|lt|gt|quot|#39|nbsp);/g,
          (_, name: string) => ENTITIES[name] ?? ''
        )
      );
  }
}

function Code({ token }: { token: Tokens.Code }): JSX.Element {
  return (
    <div className="vgd-chat-code">
      <div>
        <span>{token.lang}</span>
        <CopyButton text={token.text} label="Copy code" />
      </div>
      <pre tabIndex={0}>{token.text}</pre>
    </div>
  );
}

function Table({ token, depth }: { token: Tokens.Table; depth: number }): JSX.Element {
  const row = (cells: readonly Tokens.TableCell[], Cell: 'th' | 'td'): ReactNode =>
    cells.map((cell, index) => (
      <Cell key={index} data-align={cell.align}>
        {draw(cell.tokens, depth)}
      </Cell>
    ));
  return (
    <div className="vgd-chat-table" tabIndex={0}>
      <table>
        <thead>
          <tr>{row(token.header, 'th')}</tr>
        </thead>
        <tbody>
          {token.rows.map((cells, index) => (
            <tr key={index}>{row(cells, 'td')}</tr>
          ))}
        </tbody>
      </table>
    </div>
  );
}
