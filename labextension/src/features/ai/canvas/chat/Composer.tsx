/** The chat's message input. Enter sends; a file can be picked, pasted or dropped. */

import { useLayoutEffect, useRef, useState, type JSX, type SyntheticEvent } from 'react';
import type { ChatState, ChatStore } from '../../model/chat/store.js';
import { isOpen, type Upload } from '../../model/chat/turn.js';
import { Icon } from '../../../../canvas/icons.js';
import { IconButton } from './buttons.js';
import { DocumentChip } from './DocumentChip.js';
import { dataUrl, readImage } from './image.js';

export function Composer({ store, state }: { store: ChatStore; state: ChatState }): JSX.Element {
  const [text, setText] = useState('');
  const [image, setImage] = useState('');
  const [upload, setUpload] = useState<Upload>();
  const field = useRef<HTMLTextAreaElement>(null);
  const chooser = useRef<HTMLInputElement>(null);
  const last = state.turns.at(-1);
  const imageBytes = state.about?.imageBytes ?? 0;
  const documentBytes = state.about?.documentBytes ?? 0;
  const excess = text.length - (state.about?.mostCharacters ?? Infinity);
  const invitation = upload ? 'Ask about the document' : 'Type a message';
  const canSend = !isOpen(last) && !state.isSending && excess <= 0 && Boolean(text.trim() || image);

  useLayoutEffect(() => {
    const area = field.current;
    if (!area) return;
    area.style.height = '';
    if (text) area.style.height = `${area.scrollHeight}px`;
  }, [text]);

  const send = async (event: SyntheticEvent): Promise<void> => {
    event.preventDefault();
    field.current?.focus();
    if (!canSend) return;
    setText('');
    setImage('');
    if (await store.say(text.trim(), image, upload)) {
      setUpload(since => (since === upload ? undefined : since));
      return;
    }
    setText(since => since || text); // rejected: restore the draft
    setImage(since => since || image);
  };
  const attach = (event: SyntheticEvent, files: FileList | null): void => {
    const file = files?.[0];
    if (!file || imageBytes + documentBytes === 0) return;
    event.preventDefault();
    event.stopPropagation();
    void store.attempt(async () => {
      if (documentBytes === 0 || (imageBytes > 0 && file.type.startsWith('image/'))) {
        setImage(await readImage(file, imageBytes));
      } else if (file.size > documentBytes) {
        throw new Error(`${file.name} is larger than ${documentBytes / 1e6} MB. Split it.`);
      } else {
        setUpload({ document: await dataUrl(file), filename: file.name });
      }
      field.current?.focus();
    });
  };
  return (
    <form
      className="vgd-chat-composer"
      onSubmit={event => void send(event)}
      onPaste={event => {
        if (!event.clipboardData.types.includes('text/plain')) {
          attach(event, event.clipboardData.files);
        }
      }}
      onDragOver={event => {
        if (event.dataTransfer.types.includes('Files')) event.preventDefault();
      }}
      onDrop={event => {
        attach(event, event.dataTransfer.files);
      }}
    >
      {image ? (
        <div className="vgd-chat-attached">
          <img src={image} alt="Image to send" />
          <IconButton
            name="detach"
            icon="close"
            label="Remove image"
            onClick={() => {
              setImage('');
            }}
          />
        </div>
      ) : null}
      {upload ? (
        <div className="vgd-chat-attached">
          <DocumentChip name={state.isSending ? `Reading ${upload.filename}…` : upload.filename} />
          <IconButton
            name="detach-document"
            icon="close"
            label="Remove document"
            disabled={state.isSending}
            onClick={() => {
              setUpload(undefined);
            }}
          />
        </div>
      ) : null}
      {excess > 0 ? (
        <p className="vgd-chat-excess" role="alert">
          {excess.toLocaleString('en')} characters over the limit
        </p>
      ) : null}
      {imageBytes + documentBytes > 0 ? (
        <IconButton
          name="attach"
          icon={documentBytes > 0 ? 'paperclip' : 'image'}
          label={documentBytes > 0 ? 'Attach file' : 'Attach image'}
          onClick={() => chooser.current?.click()}
        />
      ) : null}
      <input
        ref={chooser}
        type="file"
        accept={documentBytes > 0 ? undefined : 'image/*'}
        hidden
        data-testid="chat-file"
        onChange={event => {
          attach(event, event.target.files);
          event.target.value = '';
        }}
      />
      <textarea
        ref={field}
        rows={1}
        aria-label="Message"
        placeholder={
          last?.state === 'waiting' ? 'Answer the question above to continue' : invitation
        }
        value={text}
        data-testid="chat-message"
        onChange={event => {
          setText(event.target.value);
        }}
        onKeyDown={event => {
          if (event.nativeEvent.isComposing) return;
          if (event.key === 'Enter' && !event.shiftKey) void send(event);
          if (event.key === 'Escape' && last?.state === 'working') {
            event.stopPropagation();
            void store.change('stop', last);
          }
        }}
      />
      {last && isOpen(last) ? (
        <button
          key="stop"
          type="button"
          className="vgd-chat-send"
          title="Stop (Esc)"
          aria-label="Stop generating"
          data-testid="chat-stop"
          onClick={() => {
            field.current?.focus();
            void store.change('stop', last);
          }}
        >
          <Icon name="stop" size={13} />
        </button>
      ) : (
        <button
          className="vgd-chat-send"
          title="Send (Enter). Shift+Enter for a new line"
          aria-label="Send"
          disabled={!canSend}
          data-testid="chat-send"
        >
          <Icon name="send" size={16} />
        </button>
      )}
    </form>
  );
}
