//! Tests what a trace stores of a conversation.
