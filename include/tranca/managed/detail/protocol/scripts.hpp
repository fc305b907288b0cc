// Generated from src/managed/lua/*.lua by src/managed/lua/generate. Do not edit.
// clang-format off
#pragma once

#include <tranca/managed/detail/protocol/script.hpp>

namespace tranca::inline TRANCA_ABI::managed::detail::scripts {

extern const script fenced_read;
extern const script fenced_write;
extern const script inspect;
extern const script leader_announce;
extern const script leader_read;
extern const script mutex_acquire;
extern const script mutex_adopt;
extern const script mutex_confirm;
extern const script mutex_extend;
extern const script mutex_release;
extern const script mutex_transaction;
extern const script mutex_transfer;
extern const script permits_extend;
extern const script permits_renew_state;
extern const script permits_transfer;
extern const script probe_create_streams;
extern const script probe_delete_streams;
extern const script probe_publish;
extern const script probe_version;
extern const script quorum_rank;
extern const script quorum_store_fence;
extern const script semaphore_acquire;
extern const script semaphore_acquire_numbered;
extern const script semaphore_adopt;
extern const script semaphore_release;
extern const script semaphore_set_limit;
extern const script shared_acquire;
extern const script shared_downgrade;
extern const script shared_release;
extern const script shared_upgrade;

}  // namespace tranca::inline TRANCA_ABI::managed::detail::scripts
